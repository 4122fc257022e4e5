/** What the nodes have to do with volumes, and what they report. */
@NullMarked
package io.skep.control.volume.node;

import org.jspecify.annotations.NullMarked;
