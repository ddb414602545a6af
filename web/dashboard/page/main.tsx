import { QueryClientProvider } from '@tanstack/preact-query';
import { options, render } from 'preact';
import { queryClient } from './api/client.js';
import { escapeControls } from './format.js';
import { Shell } from './shell.js';

// Preact never treats a string as markup, but control characters could still hide or reorder the text around them.
// Escaping them here covers every text node of every view.
const previousHook = options.vnode;
options.vnode = (vnode) => {
  const node = vnode as { props: unknown };
  if (typeof node.props === 'string') node.props = escapeControls(node.props);
  previousHook?.(vnode);
};

render(
  <QueryClientProvider client={queryClient}>
    <Shell />
  </QueryClientProvider>,
  document.getElementById('app')!,
);
