/** The host's devices: CDI specs, and the inventory that a node reports. */
@NullMarked
package io.skep.engine.device;

import org.jspecify.annotations.NullMarked;
