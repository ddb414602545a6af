const { open } = require('node:fs/promises');
const { dirname } = require('node:path');
const writeFile = require('write-file-atomic');

module.exports = async (path, data) => {
  await writeFile(path, data);
  const folder = await open(dirname(path));
  await folder.sync();
  await folder.close();
};
