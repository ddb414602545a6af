/** The path of the actor that deletes old records. It works only while the planner on its node is the leader. */
export const RETENTION_ACTOR = 'retention';
