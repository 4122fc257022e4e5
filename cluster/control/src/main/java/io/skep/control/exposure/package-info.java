/** Who can reach each service and device, and how a change affects that. */
@NullMarked
package io.skep.control.exposure;

import org.jspecify.annotations.NullMarked;
