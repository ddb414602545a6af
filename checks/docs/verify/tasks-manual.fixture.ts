// Stand-ins for the application code that the examples in docs/scheduler call.
export const sendMail = async (
  _mail: { to: string; subject: string },
  _options?: { signal: AbortSignal },
): Promise<string> => 'm1';
export const payments = {
  charge: async (_cents: number, _options: { orderId?: string; idempotencyKey: string }): Promise<string> => 'c1',
  refund: async (_options: { orderId?: string; paymentId?: string; idempotencyKey: string }): Promise<void> =>
    undefined,
};
export const reports = {
  get: async (_id: string): Promise<{ status: string; url: string }> => ({ status: 'ready', url: 'report.csv' }),
};
export const buildReport = async (team: string, _dueAt: Date | undefined): Promise<string> => team;
export const importPage = async (_page: number): Promise<void> => undefined;
export const rebuildIndex = async (): Promise<void> => undefined;
export const syncCustomer = async (_id: number): Promise<void> => undefined;
