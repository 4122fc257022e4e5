/**
 * Who can reach each service and device, and how a change affects that.
 *
 * <p>It also decides what an automatic rollback keeps closed. Start with {@link Exposure}, {@link ExposureDiff},
 * {@link Widening} and {@link KeptRestrictions}.
 */
@NullMarked
package io.skep.control.network.exposure;

import org.jspecify.annotations.NullMarked;
