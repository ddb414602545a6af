const { Server } = require(process.env.PACKAGE);

const server = new Server({ port: 80 });
server.on('error', (error) => console.error(error));
server.on('connection', (socket) => {
  socket.on('message', (message) => socket.send(message, () => {}));
});
