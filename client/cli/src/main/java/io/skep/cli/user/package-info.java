/** {@code skep user}: gives people access, and revokes it. */
@NullMarked
package io.skep.cli.user;

import org.jspecify.annotations.NullMarked;
