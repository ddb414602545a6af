const WebSocket = require(process.env.PACKAGE);

const socket = new WebSocket('ws://server');
socket.on('open', () => socket.send('hello'));
socket.on('message', () => socket.close());
socket.on('error', () => {});
setTimeout(() => process.exit(0), 5000).unref();
