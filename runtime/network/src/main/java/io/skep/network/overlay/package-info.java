@NullMarked
package io.skep.network.overlay;

import org.jspecify.annotations.NullMarked;
