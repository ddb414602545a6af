exports.default = (url) => fetch(url);
