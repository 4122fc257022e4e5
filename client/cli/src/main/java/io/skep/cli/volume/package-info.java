/** {@code skep volume}: the volumes of all nodes. */
@NullMarked
package io.skep.cli.volume;

import org.jspecify.annotations.NullMarked;
