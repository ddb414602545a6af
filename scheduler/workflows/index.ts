export { nameOfElement } from './fan-out/elements.js';
export { stepsToRetry } from './retry.js';
export { isNamed, refusalOf, repeatedSteps } from './retry-keys.js';
export { correctedTask, startsAfresh } from './retry-kind.js';
export { answerIn, isObject, LEFT_OUT, outputIn, WROTE_TOO_MUCH, type Answer } from './step-results.js';
export { resumedCompensationId } from './resumed-compensation.js';
