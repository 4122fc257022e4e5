// A program that knows Skep only through the types that were generated from its OpenAPI file.

/** @param {import('openapi-fetch').Client<import('./skep.js').paths>} client */
export async function report(client) {
  const status = await client.GET('/skep/status');
  console.log(`nodes: ${status.data?.Nodes?.Ready}`);
  const volumes = await client.GET('/skep/volumes', { params: { query: { size: true } } });
  volumes.data?.Volumes.forEach((volume) => console.log(`volume: ${volume.Name} ${volume.Kind} ${volume.Services}`));
  const history = await client.GET('/skep/stacks/{name}/history', { params: { path: { name: 'shop' } } });
  history.data?.Deployments.forEach((deployment) => console.log(`deployment: ${deployment.Number} ${deployment.Phase}`));
  const missing = await client.GET('/skep/jobs/{id}', { params: { path: { id: 'missing' } } });
  console.log(`error: ${missing.error?.code}`);
}
