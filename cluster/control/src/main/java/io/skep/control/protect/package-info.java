/** The protection of whole stacks: which data they need on a second node, and by which method it gets there. */
@NullMarked
package io.skep.control.protect;

import org.jspecify.annotations.NullMarked;
