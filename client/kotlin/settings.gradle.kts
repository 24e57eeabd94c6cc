rootProject.name = "campanile"
