const { createProxyServer } = require('httpxy');

exports.createProxyServer = (options) =>
  createProxyServer(options).on('proxyReq', (upstream, request, response) => {
    response.on('close', () => upstream.destroy());
  });
