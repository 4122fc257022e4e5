/** Pinned and shared volumes, backups, and the campaign of {@code bin/data-faults}. */
@NullMarked
package io.skep.e2e.storage;

import org.jspecify.annotations.NullMarked;
