/** {@code skep address}: the floating address. */
@NullMarked
package io.skep.cli.address;

import org.jspecify.annotations.NullMarked;
