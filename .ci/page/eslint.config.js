import js from '@eslint/js';
import globals from 'globals';

export default [
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: {
      eqeqeq: 'error',
      'prefer-const': 'error',
      'no-implied-eval': 'error',
      // These throw where cookies are blocked, unlike those of storage.js.
      'no-restricted-globals': ['error', 'localStorage', 'sessionStorage'],
    },
  },
];
