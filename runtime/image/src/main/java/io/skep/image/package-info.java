/** The images of this node: names, contents and what keeps them; pull, push, archives. */
@NullMarked
package io.skep.image;

import org.jspecify.annotations.NullMarked;
