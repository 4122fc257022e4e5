/**
 * Reads the swarm state of a Docker Engine, and turns it into the state that a Skep manager starts with.
 *
 * <p>Start with {@link DockerSwarm}, {@link AdoptionCheck} and {@link AdoptedCluster}.
 */
@NullMarked
package io.skep.backup.adopt;

import org.jspecify.annotations.NullMarked;
