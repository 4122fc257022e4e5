/**
 * Raft consensus: a deterministic core, the encrypted log and snapshots, and the threads that run them.
 *
 * <p>Start with {@link RaftCore}, {@link RaftNode} and {@link WriteAheadLog}.
 */
@NullMarked
package io.skep.raft;

import org.jspecify.annotations.NullMarked;
