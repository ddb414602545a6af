// Calls the adapter as Prisma's generated client does. The generator is too large to install for each test run.
import { PrismaMariaDb } from '@prisma/adapter-mariadb';

const statement = (sql, ...args) => ({ sql, args, argTypes: args.map(() => ({ scalarType: 'int', arity: 'scalar' })) });

export async function connect(host, ssl) {
  const db = await new PrismaMariaDb({ host, ssl, user: 'root', database: 'test' }).connect();
  return {
    async deposit(id) {
      const tx = await db.startTransaction();
      try {
        const made = await tx.executeRaw(statement('insert ignore into deposits values (?)', id)); // Sends the id.
        if (made > 0) await tx.executeRaw(statement('update totals set n = n + 1'));
      } catch (error) {
        await tx.rollback();
        throw error;
      }
      await tx.commit();
    },
    total: async () => (await db.queryRaw(statement('select n from totals'))).rows[0][0],
  };
}
