export { nameOfElement } from './fan-out/elements.js';
export { planWorkflow, stepsToRetry } from './retry.js';
export { answerIn, isObject, LEFT_OUT, outputIn, WROTE_TOO_MUCH, type Answer } from './step-results.js';
export { outlastingSteps } from './compensation.js';
