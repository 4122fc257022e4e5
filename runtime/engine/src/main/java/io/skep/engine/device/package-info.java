/**
 * The host's devices: CDI specs, and the inventory that a node reports.
 *
 * <p>Start with {@link CdiSpecs}, {@link CdiCatalog} and {@link DeviceMonitor}.
 */
@NullMarked
package io.skep.engine.device;

import org.jspecify.annotations.NullMarked;
