/** The table of Skep's labels. */
@NullMarked
package io.skep.common.label;

import org.jspecify.annotations.NullMarked;
