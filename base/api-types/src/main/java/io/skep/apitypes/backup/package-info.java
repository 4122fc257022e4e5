/** Backups and restores. */
@NullMarked
package io.skep.apitypes.backup;

import org.jspecify.annotations.NullMarked;
