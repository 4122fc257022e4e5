// Runs the report on a Unix socket, reads every endpoint without path parameters, and validates each response against its schema.
// usage: node main.mjs OPENAPI-FILE SOCKET

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { argv } from 'node:process';
import { text } from 'node:stream/consumers';
import Ajv from 'ajv/dist/2020.js';
import createClient from 'openapi-fetch';
import { report } from './report.mjs';

const { paths, components } = JSON.parse(readFileSync(argv[2], 'utf8'));
const ajv = new Ajv({ strict: false, validateFormats: false });
const jsonSchema = (response) => response?.content?.['application/json']?.schema;

const client = createClient({
  baseUrl: 'http://localhost',
  async fetch(request) {
    const [response] = await once(get(request.url, { socketPath: argv[3], agent: false }), 'response');
    return new Response(await text(response), { status: response.statusCode });
  },
});
client.use({
  async onResponse({ schemaPath, response }) {
    const schema = jsonSchema(response.ok ? paths[schemaPath].get.responses[response.status] : components.responses.Error);
    if (!ajv.validate({ ...schema, components }, await response.clone().json()) || response.status === 500) {
      throw new Error(`${schemaPath}: ${ajv.errorsText()} in ${await response.text()}`);
    }
  },
});

await report(client);
for (const [path, methods] of Object.entries(paths)) {
  if (!path.includes('{') && jsonSchema(methods.get?.responses[200])) {
    await client.GET(path);
  }
}
