/** {@code skep secret}: the rotation of secrets and configs. */
@NullMarked
package io.skep.cli.secret;

import org.jspecify.annotations.NullMarked;
