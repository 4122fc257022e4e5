/** {@code skep exec}, {@code run}, {@code cp} and {@code forward}: the commands that reach into containers. */
@NullMarked
package io.skep.cli.container;

import org.jspecify.annotations.NullMarked;
