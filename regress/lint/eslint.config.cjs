// ESLint's rules for the web UI and for tests in JavaScript. regress/lint/analyze
// puts the installed packages on NODE_PATH.
const { configs } = require('@eslint/js');

// These parse a string as markup, or as an inline style that the
// Content-Security-Policy would block.
const MARKUP = '/^(innerHTML|outerHTML|insertAdjacentHTML|setHTML|setHTMLUnsafe|parseHTMLUnsafe|' +
  'createContextualFragment|DOMParser|srcdoc|cssText)$/';
const message = 'Names and values must stay text: build nodes with gateway/ui/web/dom.js.';

module.exports = [
  configs.recommended,
  {
    rules: {
      eqeqeq: 'error',
      'max-len': ['error', { code: 120 }],
      'max-lines-per-function': ['error', { max: 80 }],
      'no-eval': 'error',
      'no-implied-eval': 'error',
      'no-new-func': 'error',
      'no-script-url': 'error',
      'no-shadow': 'error',
      'no-var': 'error',
      'prefer-const': 'error',
    },
  },
  {
    files: ['gateway/ui/**'],
    rules: {
      // tsc knows the browser's globals, and reports undefined names.
      'no-undef': 'off',
      'no-console': 'error',
      'no-restricted-syntax': ['error',
        { selector: `Identifier[name=${MARKUP}]`, message },
        { selector: `Literal[value=${MARKUP}]`, message },
        { selector: `TemplateElement[value.raw=${MARKUP}]`, message },
        { selector: 'MemberExpression[object.name="document"][property.name=/^write(ln)?$/]', message },
      ],
    },
  },
  {
    files: ['regress/**'],
    languageOptions: { globals: { Buffer: 'readonly', console: 'readonly', process: 'readonly', require: 'readonly' } },
  },
];
