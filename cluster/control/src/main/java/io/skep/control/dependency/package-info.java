/** Dependencies between services, which determine their start order. */
@NullMarked
package io.skep.control.dependency;

import org.jspecify.annotations.NullMarked;
