/**
 * The table of Skep's labels.
 *
 * <p>Start with {@link SkepLabel} and {@link LabelAccess}.
 */
@NullMarked
package io.skep.common.label;

import org.jspecify.annotations.NullMarked;
