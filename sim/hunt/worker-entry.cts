// The pool would `require` the worker, and Node aborts the whole process where a thread is ended while it requires an ES module.
export = import('./worker.js').then((worker) => worker.default);
