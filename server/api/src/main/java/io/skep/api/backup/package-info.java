/** The endpoints for backup and restore. */
@NullMarked
package io.skep.api.backup;

import org.jspecify.annotations.NullMarked;
