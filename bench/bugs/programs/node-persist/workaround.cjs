const { create } = require('node-persist');

exports.create = (options) => {
  const storage = create(options);
  let last = Promise.resolve();
  const queued =
    (method) =>
    (...args) =>
      (last = last.then(() => storage[method](...args)));
  return { init: queued('init'), getItem: queued('getItem'), setItem: queued('setItem') };
};
