// A CommonJS module can have any named export, which an ES module cannot.
module.exports = (require('./test-api.js') as { testApi: unknown }).testApi;
