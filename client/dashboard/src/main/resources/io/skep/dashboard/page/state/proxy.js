// The routes of the HTTPS proxy.

import { poll } from '../lib/query.js';

const MAX_AGE_MILLIS = 10_000;

export const proxyStatus = () => poll('skep/proxy', {}, MAX_AGE_MILLIS);

/** @param {Api.Service} service */
export const routesOf = (service) =>
  (Object.keys(service.Spec.Labels ?? {}).some((key) => key.startsWith('io.skep.proxy.')) &&
    proxyStatus().data?.Routes.filter((route) => route.ServiceID === service.ID)) || [];
