// The operations on data that run or wait.

import { h } from '../lib/dom.js';
import { capitalize } from '../lib/format.js';
import { card } from './components.js';

/** @param {Api.Status['Operations']} operations */
export const operationsCard = (operations = []) => operations.length > 0 &&
  card('In progress', operations.map(({ Description, Waiting, WaitsFor }) =>
    h('p', {}, `${capitalize(Description)} is ${Waiting ? 'waiting' : 'running'}${WaitsFor ? ` for ${WaitsFor.Description}` : ''}.`)));
