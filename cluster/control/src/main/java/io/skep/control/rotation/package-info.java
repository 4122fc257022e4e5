/** Versions of secrets and configs: their rotation, its rollback, and the removal of old versions. */
@NullMarked
package io.skep.control.rotation;

import org.jspecify.annotations.NullMarked;
