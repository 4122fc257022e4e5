/** The label {@code io.skep.update}: when to query a registry, and which image to install. */
@NullMarked
package io.skep.control.image;

import org.jspecify.annotations.NullMarked;
