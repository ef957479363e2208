// The sign-in form.
import { forgetSession, get, setCredentials } from './api.js';
import { button, h } from './dom.js';
import { visitProvider } from './provider.js';
import { brand, failure, note } from './widgets.js';

/**
 * @param {(user: import('./api.js').User) => void} signedIn
 * @param {import('./dom.js').Child} reason why the form is shown again
 */
export function showLogin(signedIn, reason) {
  const role = h('input', {
    name: 'username', autocomplete: 'username', autocapitalize: 'none', spellcheck: 'false', required: true,
  });
  const password = h('input', {
    name: 'password', type: 'password', autocomplete: 'current-password', required: true,
  });
  const submit = h('button', { type: 'submit', class: 'primary' }, 'Sign in');
  const problem = h('div', { class: 'stack' }, reason);
  const elsewhere = button('Use the identity provider', async () => {
    if (!role.reportValidity()) return;
    try {
      await visitProvider(role.value);
    } catch (error) {
      problem.replaceChildren(failure(error, 'Check that it is running, and try again.'));
    }
  });
  const form = h('form', { class: 'card stack' },
    h('div', {}, h('h1', {}, 'Sign in'), h('p', { class: 'muted' }, 'Use a SQL role and its password.')),
    problem, h('label', {}, 'Role', role), h('label', {}, 'Password', password), submit, elsewhere,
    note('The web UI requires a password or a token, even on this machine. To set a password, run this in psql:'),
    h('pre', {}, "ALTER ROLE postgres PASSWORD '…';"));
  form.onsubmit = async (event) => {
    event.preventDefault();
    submit.disabled = true;
    setCredentials(role.value, password.value);
    try {
      signedIn((await get('cluster', AbortSignal.timeout(30000))).user);
    } catch (error) {
      forgetSession();
      problem.replaceChildren(failure(error, 'Check that it is running, and try again.'));
      submit.disabled = false;
      password.select();
    }
  };
  document.title = 'Sign in · skaidb';
  document.body.replaceChildren(h('main', { class: 'login' }, brand(), form));
  role.focus();
}
