import { Sequelize } from 'sequelize';

export function connect(host, ssl) {
  const db = new Sequelize(`mysql://root@${host}/test`, { dialectOptions: { ssl }, logging: false });
  const Deposit = db.define('deposits', {}, { timestamps: false });
  return {
    deposit: (id) =>
      db.transaction(async (transaction) => {
        if (await Deposit.findByPk(id, { transaction })) return; // Sends the id.
        await Deposit.create({ id }, { transaction });
        await db.query('update totals set n = n + 1', { transaction });
      }),
    total: async () => (await db.query('select n from totals', { plain: true })).n,
  };
}
