/** {@code skep access}: role-based access control. */
@NullMarked
package io.skep.cli.access;

import org.jspecify.annotations.NullMarked;
