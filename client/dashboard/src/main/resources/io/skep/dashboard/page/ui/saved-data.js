// The data that backups save or leave out.

import { decideOn } from '../actions/backup-actions.js';
import { h } from '../lib/dom.js';
import { formatBytes } from '../lib/format.js';
import { dataName } from '../state/data-names.js';
import { actionButtons } from './action-dialog.js';
import { code, quiet } from './components.js';
import { table } from './table.js';

/** @param {NonNullable<Api.BackupStatus['Apps']>} apps */
export const savedDataTable = (apps) => table({
  label: 'Volumes and host paths',
  rows: apps.flatMap(({ App, Choices }) => Choices.map((choice) => ({ App, ...choice }))),
  key: ({ App, Node, Source }) => `${App} ${Node} ${Source}`,
  whenEmpty: 'The first run lists the data.',
  columns: [
    { title: 'Data', cell: (data) => [code(dataName(data.Source).name), apps.length > 1 && h('small', {}, data.App)] },
    { title: 'Saved', style: 'number', cell: (data) => (data.Saved ? (data.Bytes > 0 && formatBytes(data.Bytes)) || 'yes' : quiet('no')) },
    { title: 'Actions', style: 'buttons', cell: (data) => actionButtons([decideOn(data.Saved ? 'exclude' : 'include', data)]) },
  ],
});
