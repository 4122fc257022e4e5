/** Tests of notifications, safe updates and deployment from git. */
@NullMarked
package io.skep.e2e.unattended;

import org.jspecify.annotations.NullMarked;
