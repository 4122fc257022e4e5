/** Pinned and shared volumes, backups, and the campaigns of {@code bin/data-faults} and {@code bin/owner-faults}. */
@NullMarked
package io.skep.e2e.storage;

import org.jspecify.annotations.NullMarked;
