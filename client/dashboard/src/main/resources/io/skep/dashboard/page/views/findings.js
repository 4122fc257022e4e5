// All findings and notices, and the acknowledgements.

import { acknowledge, unacknowledge } from '../actions/finding-actions.js';
import { formatDateTime } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { clusterStatus } from '../state/findings.js';
import { actionButtons } from '../ui/action-dialog.js';
import { card, code, pageHeader, relativeTime, whenLoaded } from '../ui/components.js';
import { findingsList } from '../ui/findings-list.js';
import { table } from '../ui/table.js';

/** @param {Api.Finding} finding */
const buttons = (finding) => actionButtons([acknowledge(finding)]);

/** @param {Api.Get<'acknowledgements'>} rows */
const acknowledgementTable = (rows) => table({
  label: 'Acknowledgements',
  rows,
  key: (row) => `${row.Code} ${row.ID} ${row.Severity} ${row.CreatedAt}`,
  whenEmpty: 'Nothing is acknowledged.',
  columns: [
    { title: 'Code', cell: (row) => code(row.Code) },
    { title: 'Subject', cell: (row) => (row.AllSubjects ? 'all' : `${row.ObjectType} ${row.Name}`.trim() || 'the cluster') },
    { title: 'Made', cell: (row) => [relativeTime(row.CreatedAt), row.User && ` by ${row.User}`] },
    { title: 'Until', cell: (row) => (row.Until ? formatDateTime(row.Until) : 'it changes') },
    { title: 'Actions', style: 'buttons', cell: (row) => actionButtons([unacknowledge(row)]) },
  ],
});

export default function findingsPage() {
  return [
    pageHeader({ title: 'Findings', parent: ['All apps'] }),
    whenLoaded(clusterStatus(), ({ Findings, Notices = [], Acknowledged = [] }) => [
      Findings.length > 0 && card('Needs attention', findingsList(Findings, buttons)),
      Notices.length > 0 && card('Notices', findingsList(Notices, buttons)),
      Acknowledged.length > 0 && card('Acknowledged findings', findingsList(Acknowledged)),
    ]),
    card('Acknowledgements', whenLoaded(poll('skep/acknowledgements'), acknowledgementTable)),
  ];
}
