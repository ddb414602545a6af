export default {
  test: {
    fileParallelism: false,
    // Let Node load the compiled modules without transforming them again.
    server: { deps: { external: [/\/dist\//] } },
  },
};
