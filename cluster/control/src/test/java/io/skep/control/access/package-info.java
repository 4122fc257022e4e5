/** Tests of access control. */
@NullMarked
package io.skep.control.access;

import org.jspecify.annotations.NullMarked;
