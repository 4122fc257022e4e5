/** Raft consensus: a deterministic core, the encrypted log and snapshots, and the threads that run them. */
@NullMarked
package io.skep.raft;

import org.jspecify.annotations.NullMarked;
