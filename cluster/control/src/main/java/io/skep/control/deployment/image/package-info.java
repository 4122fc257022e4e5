/**
 * The label {@code io.skep.update}: when to query a registry, and which image to install.
 *
 * <p>Start with {@link ImageUpdatePolicy}, {@link TagRange}, {@link ImageWatches}, {@link UpdateOutlook} and
 * {@link ImageUpdatePlan}.
 */
@NullMarked
package io.skep.control.deployment.image;

import org.jspecify.annotations.NullMarked;
