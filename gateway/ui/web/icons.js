// Line icons on a grid of 24 by 24.
import { svg } from './dom.js';

const paths = {
  overview: 'M4 4h7v7H4zM13 4h7v4h-7zM13 11h7v9h-7zM4 14h7v6H4z',
  data: 'M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0',
  load: 'M4 17a9 9 0 1116 0zM12 14l4-5',
  statements: 'M4 6h16M4 12h11M4 18h6',
  console: 'M3 5h18v14H3zM7 10l3 2.5L7 15M13 15h4',
  metrics: 'M4 4v16h16M7 15l4-5 3 3 5-7',
  activity: 'M3 12h4l3-7 4 14 3-7h4',
  events: 'M12 3a9 9 0 100 18 9 9 0 000-18zM12 7v5l3.5 2',
  admin: 'M4 7h9M17 7h3M4 17h3M11 17h9M13 5h4v4h-4zM7 15h4v4H7z',
  good: 'M12 3a9 9 0 100 18 9 9 0 000-18zM8 12.5l3 3 5-6.5',
  info: 'M12 3a9 9 0 100 18 9 9 0 000-18zM12 11v5M12 8v.1',
  warn: 'M12 4L2.5 20h19zM12 10v4M12 17v.1',
  bad: 'M12 3a9 9 0 100 18 9 9 0 000-18zM9 9l6 6M15 9l-6 6',
  theme: 'M20 14.5A8.5 8.5 0 019.5 4 8.5 8.5 0 1020 14.5z',
  leave: 'M10 4H5v16h5M15 8l4 4-4 4M19 12H9',
};

/** @typedef {keyof typeof paths} IconName */

/** @param {IconName} name */
export function icon(name) {
  return svg('svg', { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' },
    svg('path', { d: paths[name] }));
}
