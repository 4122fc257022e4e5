/** Managers, workers and services, also under faults and beside Docker Swarm. */
@NullMarked
package io.skep.e2e.cluster;

import org.jspecify.annotations.NullMarked;
