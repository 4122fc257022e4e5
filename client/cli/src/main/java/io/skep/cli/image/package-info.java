/** {@code skep image}: the images on the nodes. */
@NullMarked
package io.skep.cli.image;

import org.jspecify.annotations.NullMarked;
