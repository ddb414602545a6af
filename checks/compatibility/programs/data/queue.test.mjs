import { simulate } from 'orrery/vitest';
import { queue } from '../../stored/0.1.0/simulator/jobs/scenario.ts';

simulate('finished stays finished', queue, { seeds: 10 });
