# JNA's native part finds these classes by name. Android has no AWT, which JNA mentions.
-keep class com.sun.jna.* { *; }
-dontwarn java.awt.**
