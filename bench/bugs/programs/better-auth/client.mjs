// Two users sign up and become the owners of an organization. Then both try to leave it.
import { setTimeout as sleep } from 'node:timers/promises';

async function post(path, body, cookie = '') {
  const headers = { cookie, origin: 'http://auth', 'content-type': 'application/json' };
  for (;;) {
    try {
      const request = { method: 'POST', headers, body: JSON.stringify(body), signal: AbortSignal.timeout(5000) };
      const response = await fetch(`http://auth/api/auth/${path}`, request);
      const result = await response.json();
      if (response.status < 500) return { ...result, cookie: response.headers.get('set-cookie')?.split(';')[0] };
    } catch (error) {
      console.error(error.message);
    }
    await sleep(500);
  }
}

async function signUp(name) {
  const user = { name, email: `${name}@example.com`, password: 'correct horse' };
  return (await post('sign-up/email', user)).cookie ?? (await post('sign-in/email', user)).cookie;
}

const [ann, bob] = await Promise.all(['ann', 'bob'].map(signUp));
const { id: organizationId } = await post('organization/create', { name: 'Shop', slug: 'shop' }, ann);
const { id } = await post(
  'organization/invite-member',
  { organizationId, email: 'bob@example.com', role: 'owner' },
  ann,
);
await post('organization/accept-invitation', { invitationId: id }, bob);
const results = await Promise.all([ann, bob].map((cookie) => post('organization/leave', { organizationId }, cookie)));
if (results.every(({ role }) => role === 'owner')) throw new Error('both owners left the organization');
