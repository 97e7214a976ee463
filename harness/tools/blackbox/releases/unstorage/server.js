// A key-value service on unstorage's file system driver. Arguments: ADDRESS DATA

const { createStorage } = require("unstorage");
const driverModule = require("unstorage/drivers/fs-lite");
const { serve } = require("../support/http_store");

const [address, data] = process.argv.slice(2);
// Version 2 is an ES module, which has a default export.
const createDriver = driverModule.default ?? driverModule;
// Version 1 ignores the `atomic` option.
const storage = createStorage({ driver: createDriver({ base: data, atomic: true }) });

serve(address, {
  get: (key) => storage.getItemRaw(key),
  put: (key, value) => storage.setItemRaw(key, value),
});
