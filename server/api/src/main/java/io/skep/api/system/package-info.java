/** Endpoints for system information, events and diagnostics. */
@NullMarked
package io.skep.api.system;

import org.jspecify.annotations.NullMarked;
