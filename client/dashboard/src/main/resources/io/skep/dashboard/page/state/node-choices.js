// The nodes as the options of a field.

import { nodeName, nodeStatus, sortedNodes } from './model.js';

/** The value is a node's name, unless another node has that too. */
export const nodeChoices = () => [...Map.groupBy(sortedNodes(), ({ ID }) => nodeName(ID))].flatMap(([label, nodes]) =>
  nodes.map((node) => ({ node, value: nodes.length > 1 ? node.ID : label, label })));

export const activeNodes = () => nodeChoices().filter(({ node }) => nodeStatus(node).tone === 'ok');
