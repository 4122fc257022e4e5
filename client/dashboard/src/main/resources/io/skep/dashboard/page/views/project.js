// One project: its header and its tabs.

import { projectProbes } from '../actions/check-actions.js';
import { addProjectName, approveNode, lifecycleActions } from '../actions/project-actions.js';
import { routeActions } from '../actions/proxy-actions.js';
import { h } from '../lib/dom.js';
import { plural, shortImage } from '../lib/format.js';
import { routeTo } from '../lib/route.js';
import { clusterStatus } from '../state/findings.js';
import { isUp, projectId, projects, projectTarget, qualifiedName } from '../state/projects.js';
import { protectedProject } from '../state/protection.js';
import { proxyStatus } from '../state/proxy.js';
import { stateStatus } from '../state/states.js';
import { actionBar, actionButtons } from '../ui/action-dialog.js';
import { timelineCard } from '../ui/app-timeline.js';
import { availabilityCard } from '../ui/availability.js';
import { badge, card, code, codeLines, empty, link, notFound, pageHeader, properties, relativeTime, tabs, whenLoaded } from '../ui/components.js';
import { diagnosis } from '../ui/diagnosis.js';
import { exposureCard } from '../ui/exposure-card.js';
import { findingsList } from '../ui/findings-list.js';
import { logViewer } from '../ui/log-viewer.js';
import { projectAudience, projectLinks, projectStatus } from '../ui/project-facts.js';
import { routeTable } from '../ui/route-table.js';
import { chosenProbes, stateNotice } from '../ui/state-notice.js';
import { table } from '../ui/table.js';
import { taskTerminal } from '../ui/task-terminal.js';
import { historyCard, usageCharts } from '../ui/usage-charts.js';
import { projectDataTab } from './project-data.js';

/** @typedef {import('../state/projects.js').Project} Project */
/** @typedef {import('../state/projects.js').Member} Member */
/** @typedef {import('../lib/route.js').Route} Route */

const PARENT = ['All apps'];

/** @type {Partial<Record<Member['State'], import('../state/model.js').Tone>>} */
const TONES = { running: 'ok', starting: 'busy', unhealthy: 'critical', failed: 'critical', crash_loop: 'critical' };

/**
 * Whether a running container answers is a matter of its service.
 * @param {Project} project
 * @param {Member} container
 */
function containerStatus({ Health }, { State, Service }) {
  const service = State === 'running' && Health.Current?.Services.find(({ Name }) => Name === Service);
  return service ? stateStatus(service) : { label: State.replace('_', ' '), tone: TONES[State] ?? 'neutral' };
}

/** @param {Project} project */
const containerTable = (project) => table({
  label: 'Containers',
  rows: project.Containers,
  key: ({ Service, Number }) => `${Service} ${Number}`,
  whenEmpty: '',
  columns: [
    { title: 'Container', cell: ({ Name }) => Name, sortKey: ({ Name }) => Name },
    { title: 'State', cell: (container) => [badge(containerStatus(project, container)), container.Cause && h('small', {}, container.Cause)] },
    { title: 'Since', style: 'nowrap', cell: ({ Since }) => relativeTime(Since) },
    { title: 'Image', cell: ({ Image }) => shortImage(Image) },
    { title: 'Ports', cell: ({ Ports }) => codeLines(Ports) },
    !project.Standalone && { title: 'Actions', style: 'buttons', cell: ({ Service }) => actionButtons(lifecycleActions(project, Service)) },
  ],
});

/** @param {Project} project */
function overviewTab(project) {
  const { Findings = [], Notices = [] } = clusterStatus().data ?? {};
  const findings = [...Findings, ...Notices].filter(({ ID }) => ID === projectId(project));
  return [
    findings.length > 0 ? card('Needs attention', findingsList(findings)) : project.Health.Current?.State === 'failing' && diagnosis('project', projectId(project)),
    project.Health.Current && stateNotice(project.Health.Current, projectProbes(project), findings.some(({ Kind }) => Kind === 'service')),
    card('Summary', properties([
      ['Link', projectLinks(project)],
      ['Reachable by', projectAudience(project)],
      ['Probes', chosenProbes(project.Health.Current, projectProbes(project))],
      ['Node', link(project.Node, 'node', project.NodeID)],
      ['Compose files', codeLines(project.Files)],
      ['Mounts', codeLines([...new Set(project.Containers.flatMap(({ Mounts }) => Mounts))])],
    ])),
    card('Containers', containerTable(project)),
    availabilityCard('project', qualifiedName(project)),
  ];
}

/** @param {Project} project */
const logsTab = ({ Name, NodeID, Standalone, Containers }) => logViewer('name', Standalone ? `container:${Containers[0].Service}` : `project:${Name}`, NodeID);

/**
 * @param {Project} project
 * @param {Route} route ends with the ID of the chosen container
 */
function shellTab({ Containers }, { id, rest: [containerId] }) {
  const chosen = Containers.find(({ ID }) => ID === containerId);
  if (chosen) {
    return [h('p', { class: 'quiet' }, chosen.Name), taskTerminal({ id: chosen.ID, containerId: chosen.ID, state: isUp(chosen) ? 'running' : chosen.State })];
  }
  return card('Open a shell in a container', table({
    label: 'Running containers',
    rows: Containers.filter(isUp),
    key: ({ ID }) => ID,
    whenEmpty: 'A shell needs a running container.',
    columns: [
      { title: 'Container', cell: ({ Name, ID }) => link(Name, 'project', id, 'shell', ID) },
      { title: 'Image', cell: ({ Image }) => shortImage(Image) },
    ],
  }));
}

/** @param {Project} project */
const usageTab = (project) => historyCard('Usage', { kind: 'project', name: projectId(project) }, usageCharts({}));

/** @param {Project} project */
function namesTab(project) {
  const approved = project.Policy === 'approved';
  /** @param {Api.ProxyRoute} route */
  const isOwn = (route) => projectTarget(route)?.node === project.NodeID && projectTarget(route)?.project === project.Name;
  const whenEmpty = approved
    ? 'No names yet. A name gives the app an HTTPS address, with an optional login.'
    : `Names need an approval, which lets everyone who can start containers on ${project.Node} choose them.`;
  return [
    card({ title: 'Names', aside: actionButtons([approved ? addProjectName(project) : approveNode(project)]) }, whenLoaded(proxyStatus(), ({ Enabled, Routes }) =>
      (Enabled ? routeTable(Routes.filter(isOwn), routeActions, { showService: true, whenEmpty }) : empty('Names need the proxy. Start it with ', code('skep proxy up'), '.')))),
    exposureCard(({ Type, Name }) => Type === 'project' && Name.startsWith(`${qualifiedName(project)}/`), { showOwner: true }),
  ];
}

/** @type {{name: string, label: string, show: (project: Project, route: Route) => import('../lib/dom.js').Child}[]} */
const TABS = [
  { name: '', label: 'Overview', show: overviewTab },
  { name: 'logs', label: 'Logs', show: logsTab },
  { name: 'shell', label: 'Shell', show: shellTab },
  { name: 'usage', label: 'Usage', show: usageTab },
  { name: 'data', label: 'Data', show: projectDataTab },
  { name: 'history', label: 'History', show: (project) => timelineCard(project.Reference) },
  { name: 'names', label: 'Names', show: namesTab },
];

/** @param {Route} route */
export default function projectPage(route) {
  const result = projects();
  const project = result.data?.find((each) => projectId(each) === route.id) ?? protectedProject(route.id.slice(route.id.indexOf('/') + 1));
  if (!project) {
    return result.data ? notFound('project', PARENT) : [pageHeader({ title: 'Project', parent: PARENT }), whenLoaded(result, () => null)];
  }
  if (projectId(project) !== route.id) {
    // It has failed over or moved. A navigation would close the dialog that did that.
    history.replaceState(null, '', routeTo('project', projectId(project), route.tab));
  }
  const current = TABS.find(({ name }) => name === route.tab) ?? TABS[0];
  return [
    pageHeader({
      title: project.Reference,
      parent: PARENT,
      status: projectStatus(project),
      subtitle: `On ${project.Node} · ${project.Containers.filter(isUp).length} of ${plural(project.Containers.length, 'container')} running`,
      actions: actionBar(lifecycleActions(project)),
    }),
    tabs({ ...route, tab: current.name }, Object.fromEntries(TABS.map(({ name, label }) => [name, label]))),
    current.show(project, route),
  ];
}
