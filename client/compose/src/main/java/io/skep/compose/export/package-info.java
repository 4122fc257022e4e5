/**
 * Writes the services of a stack as a Compose file: {@link StackExporter} for a deployment of that stack, and
 * {@link StackComposeFile} for Docker Compose on one host. The two differ in mounts, networks and placement, and share
 * the rest.
 */
@NullMarked
package io.skep.compose.export;

import org.jspecify.annotations.NullMarked;
