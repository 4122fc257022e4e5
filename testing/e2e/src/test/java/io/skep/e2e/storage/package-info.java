/**
 * Pinned and shared volumes, backups, and the campaigns of {@code bin/trial data-faults} and {@code bin/trial
 * owner-faults}.
 */
@NullMarked
package io.skep.e2e.storage;

import org.jspecify.annotations.NullMarked;
