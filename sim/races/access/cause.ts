// The result of `cause/`. The types are here because artifacts and reports use them, and those are in lower layers.
import type { StepAddress } from '../../../runtime/actor/envelope.js';

/** Why a run failed. Finding it takes further runs and perhaps a database server, so an artifact stores it. */
export interface Cause extends StatementTable {
  /** The property whose violation it explains. */
  readonly property: string;
  readonly kind: 'race' | 'deadlock' | 'lock' | 'pool' | 'fault' | 'unknown';
  /** Set if the experiments ended early, for lack of time or of a server. */
  readonly isCutShort?: boolean;
  /** The headline. */
  readonly summary: string;
  /** The result of the experiments, and other facts, in a sentence each. */
  readonly notes: readonly string[];
}

/** Selected statements of the requests, jobs and background work that are called A, B and so on. */
export interface StatementTable {
  /** One for each column, such as `A: api, POST /orders`. */
  readonly titles: readonly string[];
  /** In the order in which the servers ran them. */
  readonly rows: readonly StatementRow[];
  /** The steps in which the application issued the key statements. */
  readonly keySteps: readonly StepAddress[];
}

export interface StatementRow {
  readonly column: number;
  readonly atUs: number;
  /** The step in which the application issued the statement. */
  readonly step: StepAddress;
  /** Whether the summary or a note is about this statement. */
  readonly isKey: boolean;
  /** How many statements of the table's columns were left out since the previous row. */
  readonly folded: number;
  readonly lines: readonly {
    readonly kind: 'origin' | 'statement' | 'wait' | 'result' | 'error';
    readonly text: string;
  }[];
}
